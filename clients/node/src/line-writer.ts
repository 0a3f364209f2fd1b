// Writes lines of JSON to the relay, several at a time: each write costs both processes a system call.

import type { Writable } from 'node:stream';
import { clearTimeout, setImmediate, setTimeout } from './timers.js';

const holdMs = 20;

export class LineWriter {
  /** How many lines have been held back since the last write. */
  held = 0;
  private text = '';
  private scheduled = false;
  private timer?: NodeJS.Timeout;

  constructor(private readonly pipe: Writable) {}

  /** Writes the line at the end of this turn of the event loop. */
  send(line: object): void {
    this.add(line);
    if (this.scheduled) return;
    this.scheduled = true;
    setImmediate(() => {
      this.scheduled = false;
      this.flush();
    });
  }

  sendNow(line: object): void {
    this.add(line);
    this.flush();
  }

  /** Writes the line with the next one that is sent, or after a few milliseconds. */
  hold(line: object): void {
    this.add(line);
    this.held++;
    this.timer ??= setTimeout(() => this.flush(), holdMs);
  }

  private add(line: object): void {
    this.text += `${JSON.stringify(line)}\n`;
  }

  private flush(): void {
    clearTimeout(this.timer);
    this.timer = undefined;
    this.held = 0;
    if (this.text) this.pipe.write(this.text);
    this.text = '';
  }
}
