# Schemas of other versions: that of each release, and an invented future one.
derive_schema = find_program('derive_schema.py')
other_schemas = []
foreach other : [
  ['first', 'starling.wire.first_schema', files('recorded/first/starling.fbs'), []],
  ['future', 'starling.wire.future', files('../../../../protocol/starling.fbs'), ['--future']],
]
  derived = custom_target('schema_' + other[0], input: other[2], output: 'starling_@0@.fbs'.format(other[0]),
    command: [derive_schema, '@INPUT@', '@OUTPUT@', other[1], other[3]])
  other_schemas += custom_target('schema_header_' + other[0],
    input: derived, output: 'starling_@0@_generated.h'.format(other[0]),
    command: [flatc, '--cpp', '--scoped-enums', '--gen-object-api', '-o', '@OUTDIR@', '@INPUT@'])
endforeach

foreach earlier, folder : {'first': 'recorded/first', '0.1.0': 'recorded/0.1.0', '0.12.0': '../../../releases/0.12.0/packets'}
  test('schema_evolves_from_' + earlier, flatc, suite: 'unit',
    args: ['--conform', files(folder / 'starling.fbs'), files('../../../../protocol/starling.fbs')])
endforeach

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
) + [starling_fbs, other_schemas]
unit_args = ['-DSTARLING_RECORDED_DIR="@0@"'.format(meson.current_source_dir() / 'recorded'),
             '-DSTARLING_RELEASES="@0@"'.format(meson.current_source_dir() / '../../../releases')]

test('seal_vectors', find_program('seal_vectors.py'), suite: 'unit',
  args: ['--check', meson.current_source_dir() / 'recorded/first', meson.current_source_dir() / 'recorded/0.1.0',
         meson.current_source_dir() / 'recorded/0.1.0/sealed'])
