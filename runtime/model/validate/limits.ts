// Size limits of a CIB. Each is far above real use, yet low enough that every node can still hold, send and process a document at the limit.

export const CIB_LIMITS = {
  /** Elements below <configuration>. */
  elements: 400_000,
  /** Levels below <cib>. */
  depth: 40,
  /** Characters of one attribute value. */
  attributeCharacters: 256 * 1024,
  /** Characters of an id or a name. */
  idCharacters: 512,
  /** Attributes of one element. */
  attributes: 256,
  nodes: 1024,
  /** Primitives, groups, clones, bundles and templates. */
  resources: 20_000,
  constraints: 100_000,
  cloneInstances: 10_000,
  /** Replicas of one bundle, each of which is also a node. */
  bundleReplicas: 1_000,
} as const;
