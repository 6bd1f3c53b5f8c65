// The Redis version that the node reports. Clients check it before they use newer commands.

export const REDIS_VERSION = "7.4.0";
