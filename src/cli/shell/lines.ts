/** Splits a stream of text chunks into lines. Each line keeps its line break, if it has one. */
export async function* linesOf(
  source: AsyncIterable<string> | Iterable<string>,
): AsyncGenerator<string> {
  let rest = '';
  for await (const piece of source) {
    const text = rest + piece;
    let from = 0;
    for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', from)) {
      yield text.slice(from, at + 1);
      from = at + 1;
    }
    rest = text.slice(from);
  }
  if (rest !== '') yield rest;
}
