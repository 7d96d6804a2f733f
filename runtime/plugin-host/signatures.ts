// Signing and verification of plugin bundles.

export { fingerprintOf, readTrustedKey, type SignatureRules, signDigest } from "./trust/signature.ts";
