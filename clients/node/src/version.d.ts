// build.js generates this module from package.json, which a bundle would leave behind.

export const version: string;
