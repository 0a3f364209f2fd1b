// Prints what each entry point of the installed package exports to `import` and to `require`: values,
// declarations, and the properties of types.
import { createRequire } from 'node:module';
import { resolve } from 'node:path';

const require = createRequire(import.meta.url);
const ts = require('typescript');
const options = { module: ts.ModuleKind.Node16, types: [], noLib: true };

for (const path of Object.keys(require('postrider/package.json').exports)) {
  const entry = 'postrider' + path.slice(1);
  console.log(entry);
  if (entry.endsWith('.json')) continue;
  for (const [how, mode, values] of [
    ['import', ts.ModuleKind.ESNext, await import(entry)],
    ['require', ts.ModuleKind.CommonJS, require(entry)],
  ]) {
    for (const name of Object.keys(values)) console.log(entry, how, 'value', name);
    const file = ts.resolveModuleName(entry, resolve('main.ts'), options, ts.sys, undefined, undefined, mode).resolvedModule.resolvedFileName;
    const program = ts.createProgram([file], options);
    const checker = program.getTypeChecker();
    for (const symbol of checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)))) {
      console.log(entry, how, 'declaration', symbol.name);
      for (const { name } of checker.getDeclaredTypeOfSymbol(symbol).getProperties()) {
        console.log(entry, how, 'declaration', `${symbol.name}.${name}`);
      }
    }
  }
}
