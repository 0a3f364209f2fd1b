// Checks the types, and compiles src to dist/esm for `import` and to dist/cjs for `require`.
import { rmSync } from 'node:fs';
import { createRequire } from 'node:module';

const ts = createRequire(import.meta.url)('typescript'); // an import would scan its 9 MB for names

const config = ts.parseJsonConfigFileContent(ts.readConfigFile('tsconfig.json', ts.sys.readFile).config, ts.sys, '.');
rmSync('dist', { recursive: true, force: true });

function write(file, text) {
  ts.sys.writeFile(file, text);
  if (file.endsWith('.js')) {
    const compilerOptions = { module: 'commonjs', target: config.options.target };
    text = ts.transpileModule(text.replaceAll('import.meta.url', "require('node:url').pathToFileURL(__filename).href"), { compilerOptions }).outputText;
  }
  ts.sys.writeFile(file.replace('dist/esm/', 'dist/cjs/'), text);
}

const { diagnostics } = ts.createProgram(config.fileNames, config.options).emit(undefined, write);
const schema = JSON.parse(ts.sys.readFile('schema.json'));
write('dist/esm/schema.js', ['postgresql', 'mysql'].map((name) => `export const ${name} = ${JSON.stringify(schema[name])};\n`).join(''));
write('dist/esm/version.js', `export const version = '${JSON.parse(ts.sys.readFile('package.json')).version}';\n`);
ts.sys.writeFile('dist/cjs/package.json', '{ "type": "commonjs" }\n');
const errors = [...config.errors, ...diagnostics];
process.stderr.write(ts.formatDiagnostics(errors, ts.createCompilerHost(config.options)));
process.exitCode = errors.length > 0 ? 1 : 0;
