/** What the log, `status` and `doctor` say about a starved node. */
export const STARVED: { readonly message: string; readonly remedy: string } = {
  message: 'The node is starved of processor time, so it answers late and can lose elections',
  remedy:
    'Give it more processor time, check that its machine does not swap, ' +
    'or raise --election-timeout on all nodes',
};
