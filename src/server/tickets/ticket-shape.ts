// Recognizes tickets, in a file of its own so that a node without ticket keys does not load jose.

/**
 * Returns true if a secret has the shape of a JWT: three parts, of which the first is a JSON
 * object.
 */
export function looksLikeTicket(secret: string): boolean {
  return /^ey[^.]*\.[^.]*\.[^.]*$/.test(secret);
}
