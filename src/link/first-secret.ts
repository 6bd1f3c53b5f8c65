/** The previous secret with which a running cluster gets its first secret, member by member. */

/**
 * Returns true if the previous secret is the word "none". The member then also links with members
 * that have no secret. The word is never used as a secret.
 */
export const meansNoSecret = (previousSecret: string | undefined): boolean =>
  previousSecret?.trim().toLowerCase() === "none";
