"""Who comes to a site: people with a browser, and a script that fills in the login form."""

import contextlib
import html.parser
import http.cookies
import json
import urllib.parse

from browser import Browser
from gateways import Client
from gateways.case import gateway_port

from .applications import password, user


def visit_in_turn(application, addresses):
    """A new visitor for each address: with an empty cache, it mistypes its password, logs in, and looks around.

    Returns the statuses of all responses.
    """
    with contextlib.closing(Browser()) as browser:
        for address in addresses:
            browser.driver.get("about:blank")
            for command in ("Network.clearBrowserCookies", "Network.clearBrowserCache"):
                browser.driver.execute_cdp_cmd(command, {})
            site = f"http://{address}:{gateway_port}"
            browser.driver.get(site + application.form_path)
            _submit(browser, application, "mistyped")
            _submit(browser, application, password)
            browser.wait(
                "the page behind the login", lambda: browser.all(application.when_logged_in) or _was_denied(browser)
            )
            for path in application.further_pages:
                browser.driver.get(site + path)
        events = [json.loads(entry["message"])["message"] for entry in browser.driver.get_log("performance")]
    responses = [each["params"]["response"] for each in events if each["method"] == "Network.responseReceived"]
    return [each["status"] for each in responses if each["url"].startswith("http:")]


def _was_denied(browser):
    denials = [line for line in browser.complaints() if "status of 429" in line]
    assert not denials, f"expected an honest visitor to get no 429, found {len(denials)}: {denials[0]}"
    return False


def _submit(browser, application, typed):
    browser.wait("the login form", lambda: browser.all("[name=password]") or _was_denied(browser))
    fields = {application.user_field: user} if application.user_field else {}
    for name, value in (fields | {"password": typed}).items():
        field = browser.find(f"[name={name}]")
        field.clear()
        field.send_keys(value)
    browser.run("window.isOldPage = true")
    field.send_keys("\n")
    browser.wait("the next page", lambda: browser.run("return !window.isOldPage && document.readyState == 'complete'"))


class _HiddenFields(html.parser.HTMLParser):
    def __init__(self, page):
        super().__init__()
        self.values = {}
        self.feed(page)

    def handle_starttag(self, tag, attrs):
        attributes = dict(attrs)
        if tag == "input" and attributes.get("type") == "hidden" and "name" in attributes:
            self.values[attributes["name"]] = attributes.get("value", "")


class Script:
    """Fetches the login form once, with its cookies and CSRF token, and then posts it from `source`."""

    def __init__(self, application, address, source):
        self._application, self._source = application, source
        with Client(address, gateway_port, source) as client:
            form = client.get(application.form_path)
        assert form.status == 200, f"expected the login form, found {form}"
        cookies = http.cookies.SimpleCookie()
        for line in form.headers.get_all("Set-Cookie", []):
            cookies.load(line)
        self._cookie = "; ".join(f"{name}={each.coded_value}" for name, each in cookies.items())
        self._fields = _HiddenFields(form.body.decode()).values
        if application.user_field:
            self._fields[application.user_field] = user

    def log_in(self, address, typed, headers=(), method="POST", path=None):
        """Returns the status."""
        body = urllib.parse.urlencode(self._fields | {"password": typed})
        headers = {"Cookie": self._cookie, "Content-Type": "application/x-www-form-urlencoded", **dict(headers)}
        with Client(address, gateway_port, self._source) as client:
            return client.send(method, path or self._application.form_path, body, headers).status
