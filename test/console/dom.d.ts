// Declares the DOM types that playwright-core refers to. Including TypeScript's whole DOM library
// would hide accidental uses of browser globals in src/.

interface Node {
  readonly nodeType: number;
}
type HTMLElement = Node;
type SVGElement = Node;
interface HTMLElementTagNameMap {
  readonly body: HTMLElement;
}
