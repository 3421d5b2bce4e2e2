"""A stand-in for the gateway of Azure API Management, which cannot run without a service in Azure.

Python follows the elements of the policies as Microsoft's reference describes them. Mono runs their C#. The stand-in
does not know which types Azure allows, and has no client and no backend: a `Call` says what both do.
"""

import concurrent.futures
import contextlib
import dataclasses
import http.client
import pathlib
import subprocess
import tempfile
import threading
from urllib.parse import quote, unquote, urlencode, urlsplit
from xml.etree import ElementTree

from harness import patience

here = pathlib.Path(__file__).parent
json_net = pathlib.Path("/usr/lib/cli/Newtonsoft.Json-5.0/Newtonsoft.Json.dll")


def query(fields):
    return urlencode(fields, quote_via=quote)


@dataclasses.dataclass
class Response:
    status: int = 200
    headers: dict = dataclasses.field(default_factory=dict)
    body: str = ""

    def __str__(self):
        return "IResponse:" + query({**vars(self), "headers": query(self.headers)})


@dataclasses.dataclass
class Call:
    """An empty ID is null in the policy. With `error`, the backend step fails for that reason, with `status`."""

    subscription: str = "alice"
    api: str = "orders"
    operation: str = "create"
    product: str = "starter"
    address: str = "192.0.2.1"
    request_bytes: int = 98
    team: str = "ads"
    status: int = 200
    media_type: str = "application/json"
    body: str = "{}"
    error: str = ""
    response: Response = dataclasses.field(default_factory=Response)
    variables: dict = dataclasses.field(default_factory=dict)


class Returned(Exception):
    """`return-response` has cancelled the pipeline."""


class Gateway:
    """`policies` are the texts of the scopes, the outermost first."""

    def __init__(self, directory, policies):
        self.sent = []
        self.overtaken = None  # a list: reports wait in it until the next check has been sent
        self._scopes = [ElementTree.fromstring(each) for each in policies]
        elements = [each for scope in self._scopes for each in scope.iter()]
        texts = {text for each in elements for text in (each.text or "", *each.attrib.values())}
        self._expressions = sorted(text for text in texts if text.startswith("@"))
        program = self._compile(pathlib.Path(tempfile.mkdtemp(dir=directory)))
        self._mono = subprocess.Popen(["mono", program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._lock = threading.Lock()
        self._pool = concurrent.futures.ThreadPoolExecutor(50)
        self._reports = []

    def close(self):
        self._pool.shutdown()
        self._mono.communicate()

    def call(self, meanwhile=lambda: None, **fields):
        """Returns what the client gets. `meanwhile` runs while the backend has the call."""
        call = Call(**fields)
        with contextlib.suppress(Returned):
            self._section("inbound", call)
            meanwhile()
            headers = {"Content-Type": call.media_type, "Content-Length": len(call.body.encode())}
            call.response = Response(call.status, headers, call.body)
            self._section("on-error" if call.error else "outbound", call)
        return call.response

    def wait_reports(self):
        """Returns the answers to the one-way requests since the last time."""
        reports, self._reports = self._reports, []
        return [each.result() for each in reports]

    def _compile(self, folder):
        lambdas = ",\n".join(f"context => {text[1:]}" for text in self._expressions)
        (folder / "Policy.cs").write_text(
            "using System; using System.Linq; using Newtonsoft.Json.Linq;\n"
            f"static partial class Policy {{ static Func<Context, object>[] expressions = {{\n{lambdas}\n}}; }}"
        )
        json = f"-r:{json_net}" if json_net.exists() else here / "JToken.cs"
        subprocess.run(["mcs", "-langversion:7", folder / "Policy.cs", here / "Context.cs", json], check=True)
        return folder / "Policy.exe"

    def _typed(self, text, call):
        if not text.startswith("@"):
            return "String:" + text
        fields = {**vars(call), "variables": query(call.variables), "expression": self._expressions.index(text)}
        with self._lock:
            print(query(fields), file=self._mono.stdin, flush=True)
            line = self._mono.stdout.readline()
        assert line, f"this expression has failed: {text}"
        return unquote(line.rstrip())

    def _text(self, text, call):
        return self._typed(text, call).partition(":")[2]

    def _section(self, name, call):
        steps = []
        for scope in self._scopes:
            if (section := scope.find(name)) is not None:
                steps = [step for each in section for step in (steps if each.tag == "base" else [each])]
        self._run(steps, call)

    def _holds(self, branch, call):
        return branch.tag == "otherwise" or self._typed(branch.get("condition"), call) == "Boolean:True"

    def _run(self, steps, call):
        for step in steps:
            variable = step.get("response-variable-name")
            match step.tag:
                case "choose":
                    self._run(next((each for each in step if self._holds(each, call)), []), call)
                case "set-variable":
                    call.variables[step.get("name")] = self._typed(step.get("value"), call)
                case "set-header":
                    call.response.headers[step.get("name")] = self._text(step.findtext("value"), call)
                case "set-status":
                    call.response.status = int(step.get("code"))
                case "send-request":
                    answer = self._send(*self._request(step, call))
                    assert answer or step.get("ignore-error") == "true"
                    call.variables[variable] = answer or "null"
                case "send-one-way-request" if self.overtaken is not None:
                    self.overtaken.append(self._request(step, call))
                case "send-one-way-request":
                    self._reports.append(self._pool.submit(self._send, *self._request(step, call)))
                case "return-response":
                    call.response = call.variables[variable] if variable else Response()
                    self._run(step, call)
                    raise Returned
                case _:
                    assert step.tag == "trace", f"the stand-in does not know {step.tag}"

    def _request(self, step, call):
        url = urlsplit(self._text(step.findtext("set-url"), call))
        self.sent.append(url)
        headers = {each.get("name"): self._text(each.findtext("value"), call) for each in step.iter("set-header")}
        return step, url, headers

    def _send(self, step, url, headers):
        # Longer than the policy says, so that a busy machine does not look like a dead node.
        timeout_s = 5 * int(step.get("timeout")) * patience()
        with contextlib.closing(http.client.HTTPConnection(url.netloc, timeout=timeout_s)) as connection:
            try:
                connection.request(step.findtext("set-method"), f"{url.path}?{url.query}", headers=headers)
                if self.overtaken:
                    self._send(*self.overtaken.pop())
                answer = connection.getresponse()
                return Response(answer.status, dict(answer.headers), answer.read().decode())
            except OSError:
                return None
