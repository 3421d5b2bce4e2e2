# scripts/package with the binary under test. bare_debian.py installs its packages on whole machines; `scripts/check install` runs it.
test('package',
  python,
  args: files('test_package.py'),
  env: integration_env,
  depends: [starling_exe, starling_lib],
  suite: ['package', 'long'],
  timeout: 240,
  is_parallel: true)
