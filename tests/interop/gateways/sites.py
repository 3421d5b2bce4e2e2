"""Sites in the shapes that the gateways' own manuals teach, without regard to Starling, and requests that show them.

In the texts, BACKEND and SECOND are the addresses of two services, and OFFICE is that of a client. SCRATCH is a folder of the
gateway, WWW has `files`. A gateway for which a site has no text has no such site.
"""

import base64
import dataclasses
import hmac

files = {"index.html": "home", "app.html": "app", "sorry.html": "sorry", "users": "ann:{PLAIN}hiccup\n"}
password = {"Authorization": "Basic " + base64.b64encode(b"ann:hiccup").decode()}
site_headers = ("x-frame-options", "access-control-allow-origin", "strict-transport-security")
password_by_bcrypt = "$2b$04$vWmjpw7T7NfLyLyOUSCN6OvnezsFcL2kJYZzzdcm2t0bntNQ6zk6K"


@dataclasses.dataclass
class Visit:
    status: int                 # without Starling; 0: the gateway closes the connection
    target: str = "/"
    headers: dict = dataclasses.field(default_factory=dict)
    body: bytes | list | None = None    # a list is sent in chunks
    from_office: bool = False
    logged_in: bool = True      # otherwise it counts only where the limit comes before the login
    is_served: bool = True      # otherwise the gateway answers by itself, maybe before the check


@dataclasses.dataclass
class Nginx:
    http: str = ""
    server: str = ""
    location: str = "proxy_pass http://BACKEND;"    # of /
    more: dict = dataclasses.field(default_factory=dict)    # further locations to limit


@dataclasses.dataclass
class HaProxy:
    sections: str = ""
    frontend: str = ""
    backend: str = ""


@dataclasses.dataclass
class Caddy:
    before: str = ""
    serve: str = "reverse_proxy BACKEND"
    after: str = ""


@dataclasses.dataclass
class Envoy:
    """In YAML. The clusters are `app` and `second`."""

    filter: str = ""
    manager: str = ""
    host: str = ""
    routes: str = ""    # before the one of /


@dataclasses.dataclass
class Traefik:
    """In YAML. The services are `app` and `second`."""

    middlewares: str = ""   # those of every router, in their order
    routers: str = ""       # beside the one of /


@dataclasses.dataclass
class Site:
    name: str
    visits: list    # the first one also uses up the limit
    nginx: Nginx | None = None
    haproxy: HaProxy | None = None
    caddy: Caddy | None = None
    envoy: Envoy | None = None
    traefik: Traefik | None = None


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
session = {"Cookie": "session=1"}
stranger = Visit(401, logged_in=False)
caddy_login = f"basicauth {{\n ann {password_by_bcrypt}\n}}"
caddy_files = "root * WWW\nfile_server"
caddy_token = '@stranger not header Authorization "Bearer good"\nrespond @stranger 401'
token = {"Authorization": "Bearer good"}
jwt_secret = "s" * 32


def _base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


_signed = _base64url(b'{"alg":"HS256","typ":"JWT"}') + "." + _base64url(b'{"iss":"shop","sub":"ann"}')
jwt = {"Authorization": f"Bearer {_signed}.{_base64url(hmac.digest(jwt_secret.encode(), _signed.encode(), 'sha256'))}"}


def envoy_filter(kind, settings):
    return f'{{name: envoy.filters.http.{kind.partition(".")[0]}, typed_config: {{"@type": {envoy_types}.{kind}, {settings}}}}}'


envoy_login = envoy_filter("ext_authz.v3.ExtAuthz", "allowed_headers: {patterns: [{exact: cookie}]}, http_service: {path_prefix: /session, "
                           "server_uri: {uri: login, cluster: app, timeout: 60s}}")

sites = [
    Site("plain", [Visit(200), Visit(200, "/a%2Fb?c=%26"), Visit(200, "/stream"), *wanting(401, 403, 404, 503)],
         Nginx(location=proxy + "proxy_buffering off; proxy_http_version 1.1;"), HaProxy(), Caddy(), Envoy(), Traefik()),
    Site("password", [Visit(200, headers=password), Visit(401, logged_in=False)],
         Nginx(server=basic), HaProxy(users, "http-request auth realm staff unless { http_auth(staff) }"),
         Caddy(caddy_login),
         Envoy(f'{{name: login, typed_config: {{"@type": {envoy_types}.basic_auth.v3.BasicAuth, '
               'users: {inline_string: "ann:{SHA}WDSk7UxE6MNFSsnqsiYucCRYyhE="}}}'),
         Traefik(f"login: {{basicAuth: {{users: ['ann:{password_by_bcrypt}']}}}}")),
    Site("address", [Visit(200, from_office=True), Visit(403, logged_in=False)],
         Nginx(server="allow OFFICE; deny all;"), HaProxy(frontend="http-request deny unless { src OFFICE }"),
         Caddy("@outside not remote_ip OFFICE\nerror @outside 403"),
         Envoy(envoy_filter("rbac.v3.RBAC", "rules: {policies: {office: {permissions: [{any: true}], "
                            "principals: [{direct_remote_ip: {address_prefix: OFFICE, prefix_len: 32}}]}}}")),
         Traefik("office: {ipAllowList: {sourceRange: [OFFICE]}}")),
    Site("allow_list", [Visit(200, from_office=True), Visit(403, logged_in=False, is_served=False)],
         haproxy=HaProxy(frontend="http-request allow if { src OFFICE }\n http-request deny")),
    Site("abort", [Visit(200, from_office=True), Visit(0, logged_in=False, is_served=False)],
         Nginx(server="if ($remote_addr != OFFICE) { return 444; }"), HaProxy(frontend="http-request reject unless { src OFFICE }"),
         Caddy("@outside not remote_ip OFFICE\nabort @outside")),
    Site("token", [Visit(200, headers=token), dataclasses.replace(stranger, is_served=False)],
         Nginx(location='if ($http_authorization != "Bearer good") { return 401; }' + proxy),
         HaProxy(backend="http-request deny deny_status 401 unless { req.hdr(authorization) 'Bearer good' }"), Caddy(caddy_token)),
    Site("token_in_a_route", [Visit(200, headers=token), stranger], caddy=Caddy("route {\n" + caddy_token, after="}")),
    Site("login_in_a_handle", [Visit(200, headers=password), stranger], caddy=Caddy("handle {\n" + caddy_login, after="}")),
    Site("login_by_lua", [Visit(200, headers=session), stranger],
         Nginx(server="access_by_lua_block { if not ngx.var.cookie_session then ngx.exit(401) end }")),
    Site("login_for_writing", [Visit(200), Visit(200, headers=password, body=b"a"), dataclasses.replace(stranger, body=b"a")],
         Nginx(location=proxy + f"limit_except GET {{ {basic} }}")),
    Site("jwt", [Visit(200, headers=jwt), stranger],
         haproxy=HaProxy(frontend=f"http-request deny deny_status 401 unless {{ http_auth_bearer,jwt_verify(HS256,{jwt_secret}) -m int 1 }}"),
         envoy=Envoy(envoy_filter("jwt_authn.v3.JwtAuthentication", "rules: [{match: {prefix: /}, requires: {provider_name: shop}}], "
                                  "providers: {shop: {issuer: shop, local_jwks: {inline_string: "
                                  f"""'{{"keys": [{{"kty": "oct", "alg": "HS256", "k": "{_base64url(jwt_secret.encode())}"}}]}}'}}}}}}"""))),
    Site("public_route", [Visit(200, "/public"), Visit(200, headers=session), stranger],
         envoy=Envoy(envoy_login, routes="{match: {prefix: /public}, route: {cluster: app}, typed_per_filter_config: "
                     f'{{envoy.filters.http.ext_authz: {{"@type": {envoy_types}.ext_authz.v3.ExtAuthzPerRoute, disabled: true}}}}}}')),
    Site("own_answers", [Visit(200), Visit(404, "/metrics", is_served=False), Visit(302, "/old", is_served=False)],
         Nginx(more={"= /metrics": "return 404;", "= /old": "return 302 /new;"}),
         HaProxy(frontend="http-request return status 404 if { path /metrics }\n redirect location /new if { path /old }"),
         Caddy("respond /metrics 404\nredir /old /new"),
         Envoy(routes="{match: {path: /metrics}, direct_response: {status: 404}}, "
               "{match: {path: /old}, redirect: {path_redirect: /new, response_code: FOUND}}")),
    Site("two_services", [Visit(200, "/api/a"), Visit(200)],
         Nginx(more={"/api/": "proxy_pass http://SECOND;"}),
         HaProxy("backend api\n server one SECOND", "use_backend api if { path_beg /api/ }"), Caddy("reverse_proxy /api/* SECOND"),
         Envoy(routes="{match: {prefix: /api/}, route: {cluster: second}}"), Traefik(routers="api: {rule: PathPrefix(`/api/`), service: second}")),
    Site("backup_server", [Visit(200)],
         Nginx("upstream both { server OFFICE:1; server SECOND backup; }", location="proxy_pass http://both;"),
         caddy=Caddy(serve="reverse_proxy OFFICE:1 SECOND {\n lb_policy first\n lb_retries 1\n fail_duration 1m\n}")),
    Site("retry", [Visit(200), *wanting(503)], haproxy=HaProxy(backend="retries 1\n retry-on 503"),
         envoy=Envoy(host="retry_policy: {retry_on: 5xx, num_retries: 1}")),
    Site("api_beside_files", [Visit(200, "/api/a"), Visit(200, "/page"), Visit(200)],
         Nginx(location="root WWW; try_files $uri /app.html;", more={"/api/": "proxy_pass http://BACKEND/;"}),
         caddy=Caddy(serve=f"handle_path /api/* {{\n reverse_proxy BACKEND\n}}\nhandle {{\n try_files {{path}} /app.html\n{caddy_files}\n}}")),
    Site("front_controller", [Visit(200, "/page?a=b"), Visit(200, "/app.html"), Visit(200, "/index.php")],
         Nginx(location="root WWW; try_files $uri /index.php?$args;", more={r"~ \.php$": proxy})),
    Site("named_location", [Visit(200, "/page"), Visit(200, "/app.html")], Nginx(location="root WWW; try_files $uri @app;", more={"@app": proxy})),
    Site("download", [Visit(200, "/redirect/X-Accel-Redirect", {"X-Want-Target": "/app.html"})],
         Nginx(more={"= /app.html": "internal; root WWW;"}),
         caddy=Caddy(serve="reverse_proxy BACKEND {\n @accel header X-Accel-Redirect *\n handle_response @accel {\n"
                     f"rewrite * {{rp.header.X-Accel-Redirect}}\n{caddy_files}\n}}\n}}")),
    Site("followed_redirect", [Visit(200, "/redirect/Location", {"X-Want-Target": "http://shop.example/new"})],
         envoy=Envoy(routes="{match: {prefix: /redirect}, route: {cluster: app, internal_redirect_policy: {}}}")),
    Site("own_rate_limits", [Visit(200)],
         envoy=Envoy(routes="{match: {prefix: /}, route: {cluster: app, rate_limits: [{actions: [{generic_key: {descriptor_value: a}}]}]}}")),
    Site("odd_paths", [Visit(200, "//a/../b")], Nginx(), HaProxy(), Caddy(), Envoy(), Traefik()),
    Site("not_at_the_edge", [Visit(200)], envoy=Envoy(manager="use_remote_address: false")),
    Site("auth_request", [Visit(200, headers={"Cookie": "session=1"}), Visit(401, logged_in=False)],
         Nginx(server="auth_request /auth; location = /auth { if ($cookie_session) { return 204; } return 401; }"),
         caddy=Caddy("forward_auth BACKEND {\n uri /session\n copy_headers Remote-User\n}"), envoy=Envoy(envoy_login),
         traefik=Traefik("login: {forwardAuth: {address: 'http://BACKEND/session', authResponseHeaders: [Remote-User]}}")),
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
         Nginx(server="client_max_body_size 1;", location=proxy + "client_max_body_size 100m;"), HaProxy(), Caddy(), Envoy(), Traefik()),
    Site("try_files", [Visit(200, "/page.html"), Visit(200), Visit(200, "/app.html")],
         Nginx(location="root WWW; try_files $uri $uri/ /app.html;"), caddy=Caddy("try_files {path} /app.html", caddy_files)),
    Site("static_files", [Visit(200), Visit(206, "/app.html", {"Range": "bytes=1-"}), Visit(404, "/none")],
         Nginx(location="root WWW;"), caddy=Caddy("encode gzip", caddy_files)),
    Site("rewrite", [Visit(200, "/page")], Nginx(server="rewrite ^(.*)$ /v2$1;"), HaProxy(frontend="http-request set-path /v2%[path]"),
         Caddy("rewrite * /v2{uri}"), Envoy(routes="{match: {prefix: /}, route: {cluster: app, prefix_rewrite: /v2/}}"),
         Traefik("version: {addPrefix: {prefix: /v2}}")),
    Site("proxy_settings", [Visit(200)],
         Nginx(server="proxy_set_body fixed; proxy_method POST; proxy_set_header X-Site a; proxy_request_buffering off;"),
         HaProxy(backend="option forwardfor\n http-request set-header X-Site a"),
         Caddy(serve="reverse_proxy BACKEND {\n header_up Host {upstream_hostport}\n header_down -Server\n}")),
    Site("error_page", [Visit(200, from_office=True), Visit(404, "/none", from_office=True), Visit(403, logged_in=False)],
         Nginx(server="error_page 403 404 /sorry.html; allow OFFICE; deny all;" + sorry, location="root WWW;"),
         caddy=Caddy("@outside not remote_ip OFFICE\nerror @outside 403", caddy_files,
                     "handle_errors {\n rewrite * /sorry.html\n file_server\n}")),
    Site("own_error_page", [Visit(404, "/none"), Visit(200)], Nginx(location="root WWW; error_page 404 /sorry.html;")),
    Site("intercept_errors", [Visit(200), *wanting(403, 404, 500, 503)],
         Nginx("proxy_intercept_errors on; recursive_error_pages on; error_page 404 503 /sorry.html;", sorry),
         caddy=Caddy(serve="reverse_proxy BACKEND {\n @error status 503\n handle_response @error {\n respond sorry 503\n}\n}"),
         traefik=Traefik("pages: {errors: {status: ['404', '503'], service: second, query: '/{status}.html'}}")),
    Site("broken_service", [Visit(200), Visit(502, "/crash", body=b"order")],
         Nginx(), HaProxy(frontend="http-error status 502 content-type text/plain string sorry"),
         Caddy(after="handle_errors {\n respond sorry 502\n}"),
         Envoy(manager="local_reply_config: {mappers: [{filter: {response_flag_filter: {flags: [UC]}}, status_code: 502, "
               "body: {inline_string: sorry}}]}"), Traefik()),
    Site("add_header", [Visit(200), *wanting(500)],
         Nginx(server=frame), HaProxy(frontend="http-after-response set-header X-Frame-Options DENY"),
         Caddy("header X-Frame-Options DENY"), traefik=Traefik("frame: {headers: {frameDeny: true}}")),
    Site("add_header_in_http", [Visit(200, headers=password), Visit(401, logged_in=False)], Nginx(frame, basic)),
    Site("own_add_header", [Visit(200)], Nginx(location=proxy + frame)),
    Site("cors", [Visit(200), *wanting(404)], Nginx(server=cors),
         HaProxy(frontend="http-after-response set-header Access-Control-Allow-Origin https://app.example"),
         Caddy("header Access-Control-Allow-Origin https://app.example"),
         Envoy(host="response_headers_to_add: [{header: {key: access-control-allow-origin, value: 'https://app.example'}}]")),
    Site("cors_in_the_location", [Visit(200, "/a.html?b", body=b"form")], Nginx(location=proxy + cors + "rewrite ^/(.*) /v2/$1 break;")),
    Site("login_page", [Visit(200, headers=password), Visit(200, logged_in=False)], Nginx(server=basic + "error_page 401 = @login;" + login_page)),
    Site("login_page_with_401", [Visit(200, headers=password), Visit(401, logged_in=False)],
         Nginx(server=basic + "error_page 401 @login;" + login_page)),
    Site("error_page_as_200", [Visit(200, from_office=True), Visit(200, logged_in=False)],
         Nginx(server="error_page 403 = /sorry.html; allow OFFICE; deny all;" + sorry)),
    Site("page_for_5xx", [Visit(200), Visit(502, "/crash", body=b"order")], Nginx(server="error_page 500 502 503 504 /sorry.html;" + sorry)),
    Site("websocket", [Visit(101, "/socket", handshake)],
         Nginx(server="proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;"),
         HaProxy(), Caddy(), Envoy(manager="upgrade_configs: [{upgrade_type: websocket}]"), Traefik()),
]
