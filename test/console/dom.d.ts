// The types of playwright-core name these. The whole DOM library would hide mistakes in src/.

interface Node {
  readonly nodeType: number;
}
type HTMLElement = Node;
type SVGElement = Node;
interface HTMLElementTagNameMap {
  readonly body: HTMLElement;
}
