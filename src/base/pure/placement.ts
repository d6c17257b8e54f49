/** Where databases are, as clients see it. See docs/reference/placement.md. */

/** A node, and how many of the databases with the setting `copies` it has. */
export interface NodePlacement {
  readonly id: string;
  readonly zone: string;
  /** `absent` is as the answering node sees it. A node that is `unsuited` gets no copies. */
  readonly state: 'ready' | 'absent' | 'drained' | 'leaving' | 'unsuited';
  readonly databases: number;
  /** How many it will have when all moves have ended. */
  readonly planned: number;
  /** The size of its complete copies with their past, rounded up. Absent from a node of 0.4. */
  readonly bytes?: number;
}

/** Nodes that keep the same databases. */
export interface TeamPlacement {
  readonly id: number;
  readonly copies: number;
  readonly nodes: readonly string[];
  readonly databases: number;
}

/** Databases that go from the same nodes to the same others. */
export interface Moves {
  readonly from: readonly string[];
  readonly to: readonly string[];
  readonly databases: number;
  /** The names of the first few. */
  readonly names: readonly string[];
}

/** Where the databases with the setting `copies` are, and where they go. */
export interface PlacementReport {
  readonly nodes: readonly NodePlacement[];
  readonly teams: readonly TeamPlacement[];
  /** The moves that are under way, and those that wait for their turn. */
  readonly moving: readonly Moves[];
  readonly waiting: readonly Moves[];
  /** How many databases have yet to reach their nodes. */
  readonly remaining: number;
  /** How many have fewer copies on present nodes than their setting asks for. */
  readonly lacking: number;
  /** How many of the remaining make no progress, or find no room. Absent from a node of 0.4. */
  readonly stuck?: number;
  /** Why moves cannot end, each with its remedy. */
  readonly problems: readonly string[];
}

/** Options of the commands that move databases. */
export interface MoveOptions {
  /** Changes nothing, and reports what would move. */
  readonly dryRun?: boolean | undefined;
}

/**
 * The commands that move databases. Each returns at once, with the report as it is afterwards. The
 * cluster then does the moves by itself.
 */
export interface PlacementControl {
  report(): Promise<PlacementReport>;
  /** Moves all databases with `copies` away from a node. With `undo`, it may get some again. */
  drain(
    node: string,
    options?: MoveOptions & { readonly undo?: boolean | undefined },
  ): Promise<PlacementReport>;
  /** Moves one database to these nodes. */
  move(name: string, to: readonly string[], options?: MoveOptions): Promise<PlacementReport>;
  /** Moves databases until all nodes have about as many bytes. */
  rebalance(options?: MoveOptions): Promise<PlacementReport>;
}
