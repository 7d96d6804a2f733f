// Whether a cluster member is up, and whether it must be fenced, from its node_state.
// Source of the format: Pacemaker Explained, "Node Status".
