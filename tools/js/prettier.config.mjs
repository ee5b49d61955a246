// The format of new TypeScript and JavaScript files; scripts/lint-js.sh selects the files.
export default { printWidth: 140 };
