# Checks the two rules of src/README.md (which folder may include which, and no I/O below `node`), that the public headers
# are documented, and that files and headings that texts mention exist.
purity_env = {'PYTHONDONTWRITEBYTECODE': '1'}
source_dir = meson.project_source_root() / 'src'

test('purity_includes', python, args: [files('includes.py'), source_dir], env: purity_env, suite: 'purity')
test('purity_symbols', python,
  args: [files('symbols.py'), source_dir,
         base_lib, counter_lib, yaml_lib, limiter_lib, rules_file_lib, import_lib, wire_lib, gossip_lib, engine_lib,
         sim_lib, frontend_lib],
  env: purity_env, suite: 'purity')
test('purity_self_test', python, args: [files('self_test.py'), '-v'], env: purity_env, suite: ['purity', 'long'])
test('purity_public_docs', python,
  args: [files('public_docs.py'), meson.project_source_root() / 'include' / 'starling'], env: purity_env,
  suite: ['purity', 'long'])
test('purity_links', python, args: [files('links.py'), meson.project_source_root()], env: purity_env, suite: 'purity')
test('purity_lint', python, args: [files('lint_test.py'), '-v'], env: purity_env, suite: ['purity', 'long'], timeout: 120)
test('purity_script_imports', python, args: [files('script_imports.py')], env: purity_env, suite: 'purity')
