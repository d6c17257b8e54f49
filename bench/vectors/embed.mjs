// Embeds sentences of the Node.js manual, as @types/node quotes it, for search.mjs:
//   npm install --no-save @huggingface/transformers && node bench/vectors/embed.mjs FILE COUNT

import { appendFileSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const { pipeline } = createRequire(import.meta.url)('@huggingface/transformers');
const [file, count] = process.argv.slice(2);
const comments = globSync('node_modules/@types/node/**/*.d.ts')
  .toSorted()
  .flatMap((path) => readFileSync(path, 'utf8').match(/\/\*\*.*?\*\//gs) ?? []);
const sentences = comments
  .map((comment) => comment.replaceAll(/```.*?```/gs, '').replaceAll(/\s*\n\s*\*\/?\s*/g, ' '))
  .flatMap((text) => text.match(/[A-Z][^@]{25,200}?\.(?= )/g) ?? []);
const texts = [...new Set(sentences)].slice(0, Number(count));
const model = await pipeline('feature-extraction', 'Xenova/all-MiniLM-L6-v2', {
  session_options: { intraOpNumThreads: 1 },
});
// Texts of equal length need no padding.
texts.sort((left, right) => left.length - right.length);
writeFileSync(file, '');
for (let at = 0; at < texts.length; at += 32) {
  const { data } = await model(texts.slice(at, at + 32), { pooling: 'mean', normalize: true });
  appendFileSync(file, data);
}
console.log(`${texts.length} vectors`);
