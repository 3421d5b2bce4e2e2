flatc = find_program('flatc')
starling_fbs = custom_target('starling_fbs',
  input: 'starling.fbs', output: 'starling_generated.h',
  command: [flatc, '--cpp', '--scoped-enums', '-o', '@OUTDIR@', '@INPUT@'])

descriptions = files('openapi.json', 'rules.schema.json')
