"""The Lua functions of a route of APISIX, as directives for a plain nginx."""


def phases(owner):
    """APISIX calls each function with the plugin's configuration and the request's context."""
    return "".join(
        f"{plugin['phase']}_by_lua_block {{ (function() {plugin['functions'][0]} end)()({{}}, ngx.ctx.api_ctx or {{}}) }}\n"
        for plugin in owner["plugins"].values()
    )
