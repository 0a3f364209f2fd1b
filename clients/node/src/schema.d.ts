// build.js generates this module from schema.json, so that bundlers need no loader for it.

export const postgresql: Record<'migrate' | 'inbox', string[]>;
export const mysql: Record<'migrate' | 'inbox' | 'cleanup', string[]>;
