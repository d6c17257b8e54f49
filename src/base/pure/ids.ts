/** A node's name, chosen by the operator, unique in a cluster, stable over restarts. */
export type NodeId = string;

/** A data directory's id: 16 random hexadecimal digits. It changes when the node is wiped. */
export type Incarnation = string;

/** A cluster's id: 32 hexadecimal digits, generated when the cluster is bootstrapped. */
export type ClusterId = string;

/**
 * The id of a replication group: a set of replicas that share one log. Group 0 holds the catalog,
 * which lists the cluster's databases.
 */
export type GroupId = number;

/** A network address in the form `host:port`. */
export type Address = string;

/** The inode number of a volume's top directory. */
export const ROOT_INODE = 1;
