# Tests of Starling with real proxies, clients and tools, on private loopback networks. A file whose counterpart is not
# installed is skipped and prints what to install. Only nginx and HAProxy are outside the suite `long`, because scripts/test
# brings them to every machine. A theme of .ci/large-themes is also a suite, so that it can be left out.
large_themes = ['basic_auth', 'descriptions', 'generators', 'helm', 'incidents', 'litellm', 'litellm_keys', 'llama', 'monitoring',
  'page', 'page_lookup', 'prometheus', 'scanners']
foreach theme : [
  'apisix',
  'applications',
  'application_sites',
  'basic_auth',
  'body_keys',
  'caddy',
  'azure',
  'calls',
  'compose',
  'control_planes',
  'delays',
  'denial_logs',
  'descriptions',
  'envoy_ext_authz',
  'envoy_ratelimit',
  'envoy_tokens',
  'fair_shares',
  'features',
  'feeds',
  'floods',
  'generators',
  'grpc_js',
  'grpcio',
  'h2load',
  'haproxy',
  'haproxy_spoe',
  'helm',
  'kong',
  'kong_drawn',
  'kubernetes',
  'leavers',
  'litellm',
  'litellm_keys',
  'llama',
  'logins',
  'models',
  'monitoring',
  'nginx',
  'nginx_lua',
  'nginx_module',
  'other_limiters',
  'page_script',
  'plans',
  'prometheus',
  'published_page',
  'ratelimit_guides',
  'reference',
  'request_reader',
  'shapes',
  'shells',
  'traefik',
  'usage_scanner',
  'vendor_limits',
  'website_rules',
]
  test(theme.replace('_', ' '),
    python,
    args: files('test_@0@.py'.format(theme)),
    env: integration_env,
    depends: starling_exe,
    suite: ['interop'] + (theme.startswith('nginx') or theme.startswith('haproxy') ? [] : ['long'])
      + (theme in ['descriptions', 'feeds'] ? ['covered'] : []) + (theme in large_themes ? [theme] : []),
    priority: theme in ['haproxy', 'nginx_module'] ? 1 : 0,  # the plain run would end with these alone
    timeout: theme in ['applications', 'azure', 'basic_auth', 'descriptions', 'fair_shares', 'generators', 'models', 'llama', 'litellm', 'litellm_keys', 'kong', 'kong_drawn'] ? 600 : 240,
    is_parallel: true)
endforeach

foreach theme : ['addresses', 'contract', 'crawlers', 'gateway_guides', 'load_balancers', 'model_platform', 'ordinary_days',
  'queue', 'renewals', 'supplied_files', 'verify', 'verify_answers', 'verify_proofs']
  test(theme.replace('_', ' '), python, args: files('test_@0@.py'.format(theme)), env: integration_env, depends: starling_exe,
    suite: ['interop', 'long'] + (theme.startswith('verify') ? ['covered'] : []), timeout: 600,
    priority: theme.startswith('verify') or theme == 'ordinary_days' ? 2 : 1)  # These mostly wait, so they run beside two simulations.
endforeach

foreach gateway : ['Caddy', 'Envoy', 'HaProxy', 'Nginx', 'Traefik']
  test('sites ' + gateway.to_lower(), python, args: [files('test_sites.py'), '-k', gateway], env: integration_env,
    depends: starling_exe, suite: ['interop', 'long'], priority: 1, timeout: 600)
endforeach

foreach part : ['Commands', 'Django.test_directly', 'Django.test_behind_a_balancer', 'Gitea.test_directly',
  'Gitea.test_behind_a_balancer', 'JupyterLab', 'SharedPath']
  test('website ' + part.to_lower().replace('.test', '').replace('_', ' '), python,
    args: [files('test_website.py'), part], env: integration_env,
    depends: starling_exe, suite: ['interop', 'long', 'website'], priority: 1, timeout: 600)
endforeach

foreach part : [['MediaWiki'], ['Rewrites'], ['Symfony', 'Translated', 'TomcatsForm', 'Table'], ['WordPress']]
  test('website rows ' + part[0].to_lower(), python, args: [files('test_website_rows.py'), part], env: integration_env,
    depends: starling_exe, suite: ['interop', 'long', 'website_rows'], priority: 1, timeout: 600)
endforeach

# One site of the whole matrix.
test('sites plain', python, args: [files('test_sites.py'), '-k', '*Nginx*_on_plain*', '-k', '*HaProxy*_on_plain*'],
  env: integration_env, depends: starling_exe, suite: 'interop', timeout: 240)

foreach theme : ['page', 'page_lookup', 'incidents', 'xds', 'envoy_gateway', 'recipes', 'scanners']
  test(theme.replace('_', ' '),
    python,
    args: files('test_@0@.py'.format(theme)),
    env: integration_env,
    depends: starling_exe,
    suite: ['interop', 'long'] + (theme == 'incidents' ? ['covered'] : []) + (theme in large_themes ? [theme] : []),
    timeout: 240,
    is_parallel: true)
endforeach

# Programs that embed a node, built against a staged install.
embed_env = {
  'MALLOC_PERTURB_': '0',
  'STARLING_BINARY': starling_exe.full_path(),
  'STARLING_BUILD': meson.project_build_root(),
  'STARLING_CXX': '"' + '" "'.join(cpp.cmd_array()) + '"',
  'STARLING_SANITIZE': get_option('b_sanitize'),
  'PYTHONDONTWRITEBYTECODE': '1',
}

test('embed', python, args: files('test_embed.py'), env: embed_env, depends: [starling_exe, starling_lib],
  suite: ['interop', 'long'], timeout: 300, is_parallel: true)

# Compiles the library once more, as a subproject of a program.
test('subproject', python, args: files('test_subproject.py'), env: embed_env, suite: ['interop', 'long'], timeout: 600, is_parallel: true)
