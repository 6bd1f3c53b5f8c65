/** Finds the certificate in a file whose dates decide whether connections succeed. */
import type { X509Certificate } from "node:crypto";
import type { Validity } from "../../../server/certificate-status.ts";

type Certificates = readonly X509Certificate[];

/** Returns the validity of a node's certificate, or of an issuer in its file that expires earlier. */
export function chainValidity(chain: Certificates): Validity {
  return validityOf(byExpiry(pathOf(chain[0]!, chain))[0]!);
}

/**
 * Returns the validity of the CA that the node's own certificate depends on, because bundles often
 * hold expired CAs that nothing uses. Without such a CA, the one that expires last counts.
 */
export function authorityValidity(chain: Certificates, authorities: Certificates): Validity {
  const path = pathOf(chain[0]!, [...chain, ...authorities]);
  const used = path.filter((one) => authorities.includes(one));
  return validityOf(byExpiry(used)[0] ?? byExpiry(authorities).at(-1)!);
}

/** Returns a certificate and its issuers. A renewed issuer takes the place of its older version. */
function pathOf(leaf: X509Certificate, candidates: Certificates): Certificates {
  const path = [leaf];
  for (const { issuer } of path) {
    const next = byExpiry(candidates.filter(({ subject }) => subject === issuer)).at(-1);
    if (next !== undefined && !path.includes(next)) path.push(next);
  }
  return path;
}

const byExpiry = (all: Certificates): Certificates =>
  [...all].sort((one, other) => validityOf(one).to - validityOf(other).to);

const validityOf = ({ validFrom, validTo }: X509Certificate): Validity => ({
  from: Date.parse(validFrom),
  to: Date.parse(validTo),
});
