"""Sites as people have them: what each adds to the configuration of a gateway, and requests that show it.

In the texts, BACKEND is the address of the service and OFFICE that of a client. SCRATCH is a folder of the gateway, WWW has `files`.
A gateway for which a site has no text has no such site.
"""

import base64
import dataclasses

files = {"index.html": "home", "app.html": "app", "sorry.html": "sorry", "users": "ann:{PLAIN}hiccup\n"}
password = {"Authorization": "Basic " + base64.b64encode(b"ann:hiccup").decode()}
site_headers = ("x-frame-options", "access-control-allow-origin", "strict-transport-security")
password_by_bcrypt = "$2b$04$vWmjpw7T7NfLyLyOUSCN6OvnezsFcL2kJYZzzdcm2t0bntNQ6zk6K"


@dataclasses.dataclass
class Visit:
    status: int                 # without Starling
    target: str = "/"
    headers: dict = dataclasses.field(default_factory=dict)
    body: bytes | list | None = None    # a list is sent in chunks
    from_office: bool = False
    logged_in: bool = True      # otherwise it counts only where the limit comes before the login


@dataclasses.dataclass
class Nginx:
    http: str = ""
    server: str = ""
    location: str = "proxy_pass http://BACKEND;"    # the one that is limited


@dataclasses.dataclass
class HaProxy:
    sections: str = ""
    frontend: str = ""
    backend: str = ""


@dataclasses.dataclass
class Caddy:
    before: str = ""
    after: str = ""


@dataclasses.dataclass
class Envoy:
    filter: str = ""
    manager: str = ""
    routes: str = ""


@dataclasses.dataclass
class Site:
    name: str
    visits: list    # the first one also uses up the limit
    nginx: Nginx | None = None
    haproxy: HaProxy | None = None
    caddy: Caddy | None = None
    envoy: Envoy | None = None


def wanting(*statuses):
    return [Visit(status, headers={"X-Want-Status": str(status)}) for status in statuses]


proxy = Nginx.location
basic = "auth_basic staff; auth_basic_user_file WWW/users;"
frame = "add_header X-Frame-Options DENY always;"
cors = "add_header Access-Control-Allow-Origin https://app.example always; add_header Strict-Transport-Security max-age=60 always;"
login_page = "location @login { auth_basic off; proxy_pass http://BACKEND; }"
sorry = "location = /sorry.html { root WWW; allow all; }"
users = "userlist staff\n user ann insecure-password hiccup"
handshake = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
             "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ=="}  # the example of RFC 6455
upload = b"x" * 2_000_000
envoy_types = "type.googleapis.com/envoy.extensions.filters.http"

sites = [
    Site("plain", [Visit(200), Visit(200, "/a%2Fb?c=%26"), Visit(200, "/stream"), *wanting(401, 403, 404, 503)],
         Nginx(location=proxy + "proxy_buffering off; proxy_http_version 1.1;"), HaProxy(), Caddy(), Envoy()),
    Site("password", [Visit(200, headers=password), Visit(401, logged_in=False)],
         Nginx(server=basic), HaProxy(users, "http-request auth realm staff unless { http_auth(staff) }"),
         Caddy(f"basicauth {{\n ann {password_by_bcrypt}\n}}"),
         Envoy(f'{{name: login, typed_config: {{"@type": {envoy_types}.basic_auth.v3.BasicAuth, '
               'users: {inline_string: "ann:{SHA}WDSk7UxE6MNFSsnqsiYucCRYyhE="}}}')),
    Site("address", [Visit(200, from_office=True), Visit(403, logged_in=False)],
         Nginx(server="allow OFFICE; deny all;"), HaProxy(frontend="http-request deny unless { src OFFICE }"),
         Caddy("@outside not remote_ip OFFICE\nroute {\n error @outside 403\n}")),
    Site("auth_request", [Visit(200, headers={"Cookie": "session=1"}), Visit(401, logged_in=False)],
         Nginx(server="auth_request /auth; location = /auth { if ($cookie_session) { return 204; } return 401; }")),
    Site("satisfy_any", [Visit(200, headers=password, from_office=True), Visit(200, headers=password), Visit(200, from_office=True),
                         Visit(401, logged_in=False)],
         Nginx(server="satisfy any; allow OFFICE; deny all;" + basic),
         HaProxy(users, "http-request auth realm staff unless { src OFFICE } || { http_auth(staff) }")),
    Site("cache", [Visit(200), Visit(200, body=b"form")],
         Nginx("proxy_cache_path SCRATCH/cache keys_zone=pages:1m;", "proxy_cache pages; proxy_cache_valid any 1m;"),
         HaProxy("cache pages\n total-max-size 1", backend="http-request cache-use pages\n http-response cache-store pages")),
    Site("compression", [Visit(200)], haproxy=HaProxy("cache pages\n total-max-size 1", "compression algo gzip\n"
                                                      " http-request cache-use pages\n http-response cache-store pages")),
    Site("uploads", [Visit(200, body=b"small"), Visit(200, body=upload), Visit(200, body=[upload, b"end"])],
         Nginx(server="client_max_body_size 1;", location=proxy + "client_max_body_size 100m;"), HaProxy(), Caddy(), Envoy()),
    Site("try_files", [Visit(200, "/page.html"), Visit(200), Visit(200, "/app.html")],
         Nginx(location="root WWW; try_files $uri $uri/ /app.html;")),
    Site("rewrite", [Visit(200, "/page")], Nginx(server="rewrite ^(.*)$ /v2$1;")),
    Site("proxy_settings", [Visit(200)],
         Nginx(server="proxy_set_body fixed; proxy_method POST; proxy_set_header X-Site a; proxy_request_buffering off;")),
    Site("error_page", [Visit(200, from_office=True), Visit(404, "/none", from_office=True), Visit(403, logged_in=False)],
         Nginx(server="error_page 403 404 /sorry.html; allow OFFICE; deny all;" + sorry, location="root WWW;")),
    Site("own_error_page", [Visit(404, "/none"), Visit(200)], Nginx(location="root WWW; error_page 404 /sorry.html;")),
    Site("intercept_errors", [Visit(200), *wanting(403, 404, 500, 503)],
         Nginx("proxy_intercept_errors on; recursive_error_pages on; error_page 404 503 /sorry.html;", sorry)),
    Site("broken_service", [Visit(200), Visit(502, "/crash", body=b"order")],
         Nginx(), HaProxy(frontend="http-error status 502 content-type text/plain string sorry"),
         Caddy(after="handle_errors {\n respond sorry 502\n}")),
    Site("add_header", [Visit(200), *wanting(500)],
         Nginx(server=frame), HaProxy(frontend="http-after-response set-header X-Frame-Options DENY"),
         Caddy("header X-Frame-Options DENY")),
    Site("add_header_in_http", [Visit(200, headers=password), Visit(401, logged_in=False)], Nginx(frame, basic)),
    Site("own_add_header", [Visit(200)], Nginx(location=proxy + frame)),
    Site("cors", [Visit(200), *wanting(404)], Nginx(server=cors),
         HaProxy(frontend="http-after-response set-header Access-Control-Allow-Origin https://app.example"),
         Caddy("header Access-Control-Allow-Origin https://app.example"),
         Envoy(routes="response_headers_to_add: [{header: {key: access-control-allow-origin, value: 'https://app.example'}}]")),
    Site("cors_in_the_location", [Visit(200, "/a.html?b", body=b"form")], Nginx(location=proxy + cors + "rewrite ^/(.*) /v2/$1 break;")),
    Site("login_page", [Visit(200, headers=password), Visit(200, logged_in=False)], Nginx(server=basic + "error_page 401 = @login;" + login_page)),
    Site("login_page_with_401", [Visit(200, headers=password), Visit(401, logged_in=False)],
         Nginx(server=basic + "error_page 401 @login;" + login_page)),
    Site("error_page_as_200", [Visit(200, from_office=True), Visit(200, logged_in=False)],
         Nginx(server="error_page 403 = /sorry.html; allow OFFICE; deny all;" + sorry)),
    Site("page_for_5xx", [Visit(200), Visit(502, "/crash", body=b"order")], Nginx(server="error_page 500 502 503 504 /sorry.html;" + sorry)),
    Site("websocket", [Visit(101, "/socket", handshake)],
         Nginx(server="proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;"),
         HaProxy(), Caddy(), Envoy(manager="upgrade_configs: [{upgrade_type: websocket}]")),
]
