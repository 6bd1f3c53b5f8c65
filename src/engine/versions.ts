// The Redis version that scripts see. It is fixed, because a script must do the same on all members.

export const REDIS_VERSION = "7.4.0";
