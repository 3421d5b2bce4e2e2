# An invented schema of the future.
future_fbs = custom_target('schema_future', input: files('../../../../protocol/starling.fbs'), output: 'starling_future.fbs',
  command: [find_program('derive_schema.py'), '@INPUT@', '@OUTPUT@'])
future_schema = custom_target('schema_header_future', input: future_fbs, output: 'starling_future_generated.h',
  command: [flatc, '--cpp', '--scoped-enums', '--gen-object-api', '-o', '@OUTDIR@', '@INPUT@'])

# That schema extends all earlier ones, so this covers them too.
test('schema_evolves_from_0.13.0', flatc, suite: 'unit',
  args: ['--conform', files('../../../releases/0.13.0/packets/starling.fbs', '../../../../protocol/starling.fbs')])

unit_sources = files(
  'bad_fields_test.cpp',
  'decoder_test.cpp',
  'delta_size_test.cpp',
  'header_test.cpp',
  'hostile_test.cpp',
  'unsealer_test.cpp',
  'recorded_test.cpp',
  'round_trip_test.cpp',
  'sealed_test.cpp',
  'sealer_test.cpp',
) + [starling_fbs, future_schema]
unit_args = ['-DSTARLING_RECORDED_DIR="@0@"'.format(meson.current_source_dir() / 'recorded'),
             '-DSTARLING_RELEASES="@0@"'.format(meson.current_source_dir() / '../../../releases')]

test('seal_vectors', find_program('seal_vectors.py'), suite: 'unit',
  args: ['--check', meson.current_source_dir() / 'recorded/first', meson.current_source_dir() / 'recorded/0.1.0',
         meson.current_source_dir() / 'recorded/0.1.0/sealed'])
