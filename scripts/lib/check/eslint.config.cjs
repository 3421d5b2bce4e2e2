// ESLint's recommended rules, from the package that is installed beside it.
const besideEslint = require("node:module").createRequire(require("node:fs").realpathSync(process.argv[1]));

module.exports = [
  besideEslint("@eslint/js").configs.recommended,
  // The files of the status page are joined into one script, so they use each other's names.
  { files: ["**/*.js"], languageOptions: { sourceType: "script" } },
  { rules: { "no-undef": "off", "no-unused-vars": ["error", { vars: "local" }] } },
];
