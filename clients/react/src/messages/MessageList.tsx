import { Component, createRef, type KeyboardEvent, type MouseEvent } from "react";
import type { Conversation, DeviceNotice, Draft, Item, Message, UnverifiedDevice, UserId } from "@parleychat/client";
import { isRoom } from "@parleychat/client";
import { collapseBlocked } from "../rooms/collapse-blocked.ts";
import type { Act } from "../state/actions.ts";
import { dayTitle } from "../base/format.ts";
import { inputKey } from "../base/thread.ts";
import { still, touch, underDialog } from "../base/device.ts";
import { DraftBubble } from "./DraftBubble.tsx";
import { DevicesNotice, HistoryNotice } from "../encryption/EncryptionNotices.tsx";
import { Fingers } from "../ui/fingers.ts";
import { formatBadge, t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import type { Live } from "../state/live.ts";
import { may } from "../base/may.ts";
import type { Place } from "../ui/Menu.tsx";
import { MessageBubble } from "./MessageBubble.tsx";
import { MessageMenu, MessageTools } from "./lazy-menus.tsx";
import { attempt } from "../ui/Toasts.tsx";
import { Part } from "../ui/parts.tsx";
import type { Row } from "./rows.ts";
import { summary } from "../text/summary.ts";
import type { Timeline } from "../state/timeline.ts";
import { TypingLine } from "../presence/TypingLine.tsx";
import type { Offers } from "../state/features.ts";
import { actionsOf } from "./message-actions.ts";
import { focusableRows, skipOtherRows } from "./tab-order.ts";
import { noteText, timelineRows } from "./timeline-rows.ts";
import { lineOf } from "./use-arrivals.ts";

interface Props {
  self: { current: MessageList | null }; // is set to this list: a ref is not, of a component
  live: Live;
  conversation: Conversation;
  timeline: Timeline;
  items: readonly Item[];
  drafts: readonly Draft[];
  notices: readonly DeviceNotice[];
  unverified: readonly UnverifiedDevice[];
  verify: (user: UserId) => void;
  selected: readonly Message[];
  unread: number | undefined;
  /** Reports the last message in sight, and whether the reader has come by the first unseen one on the way there. */
  seen: (seq: number, withUnseen: boolean) => void;
  act: Act;
  offers: Offers;
  chooseDate: (at: number) => void;
  toMention: () => void;
}

interface State {
  away: boolean; // from the newest message
  day: number; // a time of the day at the top of the view, or 0 if no date floats there
  mention: boolean; // an unread mention is below the view
  opened: string | null; // key of the message whose readers are shown
  missed: boolean; // an unread message, resent or passed by a jump, is above the view
  menu: { seq: number; at: Place; emoji: boolean } | null;
}

type Anchor = { key: string; bottom: number } | null;

const ahead = 1200; // pixels before the end at which more is read
const aheadInRoom = 300; // a full timeline of compact rows must be much longer than this
const near = 40; // pixels: nearer to the end, it is followed
const dayHeight = 40; // pixels that the floating date covers
const placesMax = 200;
const leap = 100; // messages: of more than these, who follows the end is shown the last at once

/**
 * MessageList draws the timeline and keeps its place: what the reader looks at does
 * not move when something is put in above or taken away below. At the end it follows.
 */
export class MessageList extends Component<Props, State> {
  override state: State = { away: false, day: 0, mention: false, missed: false, opened: null, menu: null };
  private readonly box = createRef<HTMLDivElement>();
  private readonly list = createRef<HTMLOListElement>();
  private readonly exit = createRef<HTMLSpanElement>();
  private following = true;
  private placed = false;
  private pressed = false; // a finger is on the list
  private top = 0; // where it was scrolled to last
  private bars = 0; // the height of what is above the messages in their pane
  private watch: ResizeObserver | null = null;
  private lookTimer = 0;
  private lookAgain = false;
  private flooded = false;
  private rows: Row[] = [];
  private sought = 0; // the message to be shown when it is here
  private jumped = false; // the view has not been at or above the first unread message since a jump
  private approached: number | undefined; // the first unseen message, once the view has been at it or above it
  private readonly fingers = new Fingers((on, at) => this.menuAt(on, at), (on) => this.reply(on));

  override componentDidMount(): void {
    this.props.self.current = this;
    this.watch = new ResizeObserver(() => {
      if (this.following) this.follow();
      this.allowForBars();
      this.look(); // an app may have hidden the list
    });
    this.watch.observe(this.box.current!);
    this.watch.observe(this.list.current!);
    document.addEventListener("visibilitychange", this.look);
    addEventListener("focus", this.look);
    this.place();
  }

  override componentWillUnmount(): void {
    this.props.self.current = null;
    this.watch?.disconnect();
    if (this.lookAgain) this.report(this.inSight());
    clearTimeout(this.lookTimer);
    this.lookTimer = 0; // Strict Mode mounts this instance again
    document.removeEventListener("visibilitychange", this.look);
    removeEventListener("focus", this.look);
  }

  override getSnapshotBeforeUpdate(): Anchor {
    return this.following ? null : this.anchor();
  }

  override componentDidUpdate(before: Props, _: State, anchor: Anchor): void {
    if (!this.placed) return this.place();
    const [first] = this.props.selected;
    if (first && before.selected.length === 0) this.list.current!.querySelector<HTMLElement>(`[data-seq="${first.seq}"] .select`)?.focus({ preventScroll: true });
    if (this.isHere(this.sought)) this.reveal(this.sought);
    else if (this.following) this.follow();
    else if (anchor && (before.items !== this.props.items || before.drafts !== this.props.drafts || before.notices !== this.props.notices || before.unread !== this.props.unread)) this.hold(anchor);
    this.track();
    if (this.props.timeline.hold?.() && !this.following && !this.state.away && this.needsJump()) this.setState({ away: true });
    this.look();
    this.reach();
  }

  /** show goes to a message, reading it first if it is not here. Unread messages on the way stay unread, except with `skip`. */
  show = (seq: number, skip = false): void => {
    this.jumped = !skip && !isRoom(this.props.conversation);
    this.props.timeline.missed = undefined;
    if (this.isHere(seq)) return this.reveal(seq);
    this.following = false;
    this.sought = seq;
    void this.props.timeline.open(seq);
  };

  private isHere(seq: number): boolean {
    const { from, to } = this.props.timeline;
    return seq > 0 && seq >= from && seq <= to;
  }

  /** reveal brings a message into the middle, at once, and has it stand out for a moment. */
  private reveal(seq: number): void {
    this.sought = 0;
    const row = this.rowFrom(seq);
    if (!row) return;
    const b = this.box.current!;
    b.scrollTop = row.offsetTop - Math.max(0, (b.clientHeight - row.offsetHeight) / 2);
    this.following = this.distance() < 1 && !this.props.timeline.after;
    if (Number(row.dataset.seq) !== seq) return;
    row.classList.add("found");
    setTimeout(() => row.classList.remove("found"), 2000);
  }

  /** Returns the row of a message, or else the nearest one after it, or else the last. */
  private rowFrom(seq: number): HTMLElement | undefined {
    const all = [...this.list.current!.querySelectorAll<HTMLElement>(":scope > [data-seq]")];
    return all.find((row) => Number(row.dataset.seq) >= seq) ?? all.at(-1);
  }

  private get placeKey(): string {
    return inputKey(this.props.timeline.id, this.props.timeline.view.thread);
  }

  /** Keeps the messages still when a bar above them comes or goes. */
  private allowForBars(): void {
    const b = this.box.current;
    if (!b?.clientHeight) return;
    const bars = b.parentElement!.offsetTop;
    if (!this.following && bars !== this.bars) b.scrollTop += bars - this.bars;
    this.bars = bars;
  }

  /** Notes the reader's place for their return, and updates what floats above the messages. */
  private track(): void {
    const b = this.box.current!;
    if (!this.placed || this.sought || (!this.following && !b.clientHeight)) return;
    const { places } = this.props.live;
    const anchor = !this.following && this.anchor();
    let day = 0;
    places.delete(this.placeKey);
    if (anchor) {
      places.set(this.placeKey, { seq: Number(anchor.key.slice(1)), bottom: anchor.bottom + this.bars });
      if (places.size > placesMax) places.delete(places.keys().next().value!);
      this.rows.forEach((r, i) => {
        if (r.type !== "day") return;
        const top = (this.list.current!.children[i] as HTMLElement).offsetTop - b.scrollTop;
        if (top < dayHeight) day = top < -dayHeight / 2 ? r.at : 0;
      });
    }
    const mention = !!anchor && this.props.timeline.mentions > 0;
    if (day !== this.state.day || mention !== this.state.mention) this.setState({ day, mention });
  }

  /** Runs the action of a floating button. The button may go, so the messages take the focus. */
  private press(action: () => void): void {
    this.box.current!.focus({ preventScroll: true });
    action();
  }

  /** toNewest goes to the end, reading it first if it is not here. */
  toNewest = (): void => {
    const { timeline } = this.props;
    const smooth = !timeline.after && !still() && this.distance() < 4000;
    this.following = true;
    this.jumped = false;
    timeline.missed = undefined;
    if (timeline.after) void timeline.newest();
    else if (smooth) this.box.current!.scrollTo({ top: this.box.current!.scrollHeight, behavior: "smooth" });
    else this.follow();
    this.setState({ away: false });
  };

  private down = (): void => {
    this.toNewest();
    this.box.current!.focus(); // the button goes
  };

  /** keys makes End mean the end of the conversation, and not of what is here. The arrows go
   * from message to message, and Enter opens the menu of one. */
  private keys = (e: KeyboardEvent): void => {
    const target = e.target as HTMLElement;
    const row = target.matches(".select") ? target.parentElement! : target;
    const step = e.key === "ArrowDown" ? 1 : e.key === "ArrowUp" ? -1 : 0;
    const inList = row.parentElement === this.list.current;
    if (e.key === "Tab") {
      skipOtherRows(e, this.box.current!, this.list.current!, this.exit.current!);
    } else if (e.key === "End" && (this.props.timeline.after || row === this.box.current || inList)) {
      e.preventDefault();
      this.toNewest();
    } else if (step && !e.altKey && (row === this.box.current || inList)) {
      e.preventDefault();
      this.go(inList ? row : null, step);
    } else if (e.key === "Enter" && target.dataset.seq) {
      e.preventDefault();
      const r = (row.querySelector(".bubble") ?? row).getBoundingClientRect();
      this.menuAt(row, { x: r.left, y: Math.max(r.top, this.box.current!.getBoundingClientRect().top) });
    }
  };

  /** Shift+Tab from below goes to the messages as a whole, not to the last control in them. */
  private enter = (e: { relatedTarget: EventTarget | null }): void => {
    if (!this.box.current!.contains(e.relatedTarget as Node | null)) this.box.current!.focus({ preventScroll: true });
  };

  /** go moves the focus to the next message, or at first to the last one in sight. */
  private go(from: HTMLElement | null, step: 1 | -1): void {
    const all = focusableRows(this.list.current!);
    const b = this.box.current!;
    const inSight = all.findLastIndex((e) => e.offsetTop < b.scrollTop + b.clientHeight - 8);
    const next = all[from ? all.indexOf(from) + step : inSight];
    if (!next) return;
    if (isRoom(this.props.conversation)) this.following = false;
    next.tabIndex = -1; // not before: a click would take the focus
    (next.querySelector<HTMLElement>(".select") ?? next).focus({ preventScroll: true });
    next.scrollIntoView({ block: "nearest" });
  }

  /** menuAt opens the menu of the message in which something was pressed. */
  private menuAt(pressed: Element, at: Place): boolean {
    const row = pressed.closest<HTMLElement>("li[data-seq]");
    if (!row?.querySelector(".bubble") || this.props.selected.length > 0) return false;
    this.setState({ menu: { seq: Number(row.dataset.seq), at, emoji: false } });
    return true;
  }

  private reply(swiped: Element): void {
    const m = this.props.timeline.message(Number(swiped.closest<HTMLElement>("li[data-seq]")?.dataset.seq));
    if (m && this.props.selected.length === 0) this.actionsOf(m).reply?.();
  }

  /** rightButton leaves the browser's menu to links, and to text that was chosen. */
  private rightButton = (e: MouseEvent): void => {
    const chosen = getSelection();
    if ((e.target as Element).closest("a, audio") || (chosen && !chosen.isCollapsed && !touch())) return;
    if (this.menuAt(e.target as Element, { x: e.clientX, y: e.clientY })) e.preventDefault();
  };

  private menu = (seq: number, at: Place, emoji: boolean): void => this.setState({ menu: { seq, at, emoji } });
  private actionsOf = (m: Message) => {
    const { conversation, offers, act } = this.props;
    const hasProfile = offers("details") && conversation.kind !== "direct" && m.from && !m.own && !m.notice;
    return { ...actionsOf(m, this.props), viewSender: hasProfile ? () => act("sender", m) : undefined };
  };
  private find = (seq: number) => this.props.timeline.message(seq);

  private distance(): number {
    const b = this.box.current!;
    return b.scrollHeight - b.scrollTop - b.clientHeight;
  }

  /** Reports whether the end is far enough away for the jump button, which is the only sign of unread messages below the view. */
  private needsJump(): boolean {
    return this.distance() >= (this.props.timeline.unread.count > 0 ? near : 300);
  }

  /** A room stands still while the user acts on its messages. */
  private get paused(): boolean {
    return isRoom(this.props.conversation) && (!!this.state.menu || this.props.selected.length > 0 || this.pressed);
  }

  private touched = (e: { type: string }): void => {
    this.pressed = e.type === "touchstart";
    if (!this.pressed && isRoom(this.props.conversation)) this.forceUpdate();
  };

  private follow(): void {
    const b = this.box.current; // a child's first layout effect runs before React sets this ref
    if (!b || this.paused) return;
    const { timeline } = this.props;
    b.scrollTop = b.scrollHeight;
    if (!timeline.missed || this.awaitsMissed()) return;
    const line = this.list.current!.querySelector<HTMLElement>(".unread-line");
    const top = line ? line.offsetTop - b.clientHeight * 0.2 : Infinity;
    if (b.scrollTop - top < near) return;
    b.scrollTop = top;
    this.following = false;
  }

  /** Reports whether the list must stop at a missed message, and has not drawn all that this depends on. */
  private awaitsMissed(): boolean {
    const { timeline, items, unread } = this.props;
    if (!this.following || !timeline.missed) return false;
    return timeline.seekMissed() || items !== timeline.items || unread !== timeline.missed || !this.box.current!.clientHeight;
  }

  /** place shows the kept place, the first unread message, or the newest, when the timeline has been read. */
  private place(): void {
    if (!this.props.timeline.loaded || (this.props.items.length === 0 && this.props.conversation.last > 0 && !this.props.timeline.partial)) return;
    this.placed = true;
    const b = this.box.current!;
    const line = this.list.current!.querySelector<HTMLElement>(".unread-line");
    const kept = !isRoom(this.props.conversation) && this.props.live.places.get(this.placeKey);
    const row = kept && this.rowFrom(kept.seq);
    this.allowForBars();
    if (this.isHere(this.sought)) this.reveal(this.sought);
    else if (row) b.scrollTop = row.offsetTop + row.offsetHeight - kept.bottom + this.bars;
    else b.scrollTop = line ? line.offsetTop - b.clientHeight * 0.2 : b.scrollHeight;
    this.following = this.distance() < near && !this.props.timeline.after;
    if (this.props.timeline.missed && !row) {
      this.following = true;
      this.follow();
    }
    this.setState({ away: !this.following && this.needsJump() });
    this.look();
    this.reach();
  }

  /** anchor is the first message in sight, and how far its end is from the top: its
   * beginning moves when it is no longer the first of a group. */
  private anchor(): Anchor {
    const b = this.box.current;
    const all = this.list.current?.children;
    if (!b || !all || all.length === 0) return null;
    let low = 0, high = all.length - 1;
    while (low < high) {
      const middle = (low + high) >> 1;
      const e = all[middle] as HTMLElement;
      if (e.offsetTop + e.offsetHeight > b.scrollTop) high = middle;
      else low = middle + 1;
    }
    for (let i = low; i < all.length; i++) {
      const e = all[i] as HTMLElement;
      if (e.dataset.key?.startsWith("m")) return { key: e.dataset.key, bottom: e.offsetTop + e.offsetHeight - b.scrollTop };
    }
    return null;
  }

  private hold(a: NonNullable<Anchor>): void {
    const e = this.list.current!.querySelector<HTMLElement>(`[data-key="${a.key}"]`);
    if (!e) return;
    const b = this.box.current!;
    const top = e.offsetTop + e.offsetHeight - a.bottom;
    if (Math.abs(b.scrollTop - top) > 0.5) b.scrollTop = top;
  }

  /** scrolled follows the end again when it is reached, and lets go of it only when the
   * reader goes up: what is put in below also makes it further away. */
  private scrolled = (): void => {
    if (!this.box.current) return; // Preact passes on a scroll event that arrives after the list is gone
    const far = this.distance();
    const { scrollTop } = this.box.current;
    const { after } = this.props.timeline;
    if (far < near && !after) this.following = true;
    else if (far >= near && scrollTop < this.top - 1) this.following = false;
    this.top = scrollTop;
    const away = !this.following && (this.needsJump() || after);
    if (away !== this.state.away) this.setState({ away });
    this.track();
    this.look();
    this.reach();
  };

  /** reach reads more where the end of what is here comes near. */
  private reach(): void {
    if (!this.placed) return;
    const { timeline } = this.props;
    const room = isRoom(this.props.conversation);
    timeline.hold = () => !this.following || this.paused;
    if (!this.following) timeline.missed = undefined;
    if ((this.following && this.paused) || this.awaitsMissed()) return;
    const margin = room ? aheadInRoom : ahead;
    if (!this.flooded && this.box.current!.scrollTop < (room && this.following ? 1 : margin)) void timeline.older();
    if (!timeline.after || timeline.busy) return;
    if (this.following && !timeline.missed && this.props.conversation.last - timeline.to > leap) void timeline.newest();
    else if (this.distance() < margin) void timeline.newer();
  }

  /** look says which messages have been seen, now and then at most. */
  private look = (): void => {
    this.lookAgain = this.lookTimer !== 0;
    if (this.lookAgain) return;
    const seq = this.inSight();
    if (seq === 0) return; // before the timer, which would delay the first messages that are shown
    const covered = underDialog(this.box.current); // no event reports that a dialog was removed
    this.lookTimer = window.setTimeout(() => {
      this.lookTimer = 0;
      if (this.lookAgain || covered) this.look();
    }, 150);
    this.report(seq);
  };

  private report(seq: number): void {
    if (seq === 0 || underDialog(this.box.current)) return;
    const { first } = this.props.timeline.unread;
    const passed = this.jumped && !!first && this.isAbove(first);
    if (!this.sought) this.jumped = passed;
    const firstUnseen = this.props.timeline.view.thread ? undefined : this.props.conversation.firstUnseen;
    if (firstUnseen === undefined || !this.isAbove(firstUnseen)) this.approached = firstUnseen;
    const missed = passed || this.approached !== firstUnseen;
    if (missed !== this.state.missed) this.setState({ missed });
    if (!passed) this.props.seen(seq, !missed && firstUnseen !== undefined && firstUnseen <= seq);
  }

  /** Reports whether a message ends above the view. */
  private isAbove(seq: number): boolean {
    const { from, before } = this.props.timeline;
    const row = this.rowFrom(seq);
    return (before && seq < from) || (!!row && row.offsetTop + row.offsetHeight <= this.box.current!.scrollTop);
  }

  /** inSight is the last message in sight of a page that is looked at. */
  private inSight(): number {
    const b = this.box.current;
    const { timeline } = this.props;
    if (!b || !this.placed || document.hidden || b.clientHeight === 0 || this.awaitsMissed()) return 0;
    if (this.following && !timeline.after) return timeline.to;
    const all = this.list.current!.children;
    const bottom = b.scrollTop + b.clientHeight + 4;
    for (let i = all.length - 1; i >= 0; i--) {
      const e = all[i] as HTMLElement;
      if (e.dataset.seq && e.offsetTop + e.offsetHeight <= bottom) return Number(e.dataset.seq);
    }
    return 0;
  }

  private readers = (key: string): void => this.setState({ opened: this.state.opened === key ? null : key });

  override render() {
    const { live, conversation: c, timeline, items, drafts, notices, unread, act } = this.props;
    const { away, day, mention, missed, opened, menu } = this.state;
    const { shown, flooded } = collapseBlocked(items, live);
    this.flooded = flooded;
    this.rows = timelineRows(c, timeline, shown, drafts, unread, notices);
    const empty = timeline.loaded && this.rows.length === 0;
    const chosen = menu && timeline.message(menu.seq);
    const { thread } = timeline.view;
    const { count, first } = timeline.unread;
    const lastOwn = c.kind === "group" && !thread ? this.lastOwn() : undefined;
    return (
      <>
        {day !== 0 && (
          <button className="floating-day" title={t("Jump to date")} aria-haspopup="dialog" onClick={() => this.press(() => this.props.chooseDate(day))}>
            {dayTitle(day)}
          </button>
        )}
        <div className={isRoom(c) ? "messages compact" : "messages"} onTouchStart={this.touched} onTouchEnd={this.touched} onTouchCancel={this.touched} ref={this.box} onScroll={this.scrolled} onKeyDown={this.keys} tabIndex={0} role="region" aria-label={thread ? t("Replies") : t("Messages")} aria-busy={!timeline.loaded || timeline.busy === "older"}>
          {!timeline.loaded && <Loading />}
          {timeline.before && <div className="loading">{timeline.busy === "older" ? <span className="spinner" /> : flooded && <button className="more" onClick={() => void timeline.older()}>{t("Show more")}</button>}{timeline.partial && t("Older messages will load when you reconnect.")}</div>}
          {empty && (
            <Part part="Empty" kind="messages" conversation={c}>
              <div className="empty chat-empty"><Icon name="chat" /><h2>{t("No messages yet")}</h2>{may.write(c) && <p>{t("Say hello.")}</p>}</div>
            </Part>
          )}
          <ol ref={this.list} role="list" onContextMenu={this.rightButton} {...this.fingers.handlers}>
            {this.rows.map((r) => this.row(r, live, c, opened, lastOwn))}
          </ol>
          {!timeline.after && !thread && <TypingLine conversation={c} grown={() => { if (this.following) this.follow(); }} />}
        </div>
        <span ref={this.exit} tabIndex={0} onFocus={this.enter} />
        {!menu && this.props.selected.length === 0 && <MessageTools box={this.box} find={this.find} actionsOf={this.actionsOf} act={act} menu={this.menu} />}
        {menu && chosen && <MessageMenu key={menu.seq} conversation={c} message={chosen} at={menu.at} emoji={menu.emoji} actions={this.actionsOf(chosen)} act={act} close={() => this.setState({ menu: null })} />}
        {missed && first && (
          <button className="to-newest to-unseen" aria-label={t("Show earlier unread messages")} onClick={() => this.press(() => this.show(first))}>
            <Icon name="down" />
          </button>
        )}
        {mention && <button className="to-newest to-mention" aria-label={t("Jump to next mention")} onClick={() => this.press(this.props.toMention)}>@</button>}
        <button className="to-newest" hidden={!away} aria-label={count ? t("Jump to latest message, {count} unread", { count: formatBadge(count) }) : t("Jump to latest message")} tabIndex={away ? 0 : -1} onClick={this.down}>
          {count > 0 && <span className="badge" aria-hidden="true">{formatBadge(count)}</span>}
          <Icon name="down" />
        </button>
      </>
    );
  }

  /** lastOwn is the last message of the conversation if it is the user's own. */
  private lastOwn(): string | undefined {
    const r = this.rows[this.rows.length - 1];
    return r?.type === "message" && r.message.own && !r.message.notice && !this.props.timeline.after ? r.key : undefined;
  }

  private row(r: Row, live: Live, c: Conversation, opened: string | null, lastOwn: string | undefined) {
    switch (r.type) {
      case "day":
        return <li className="day" key={r.key}><Part part="DateSeparator" conversation={c} date={new Date(r.at)} text={noteText(r, c, live)}><span>{noteText(r, c, live)}</span></Part></li>;
      case "unread":
        return <li className="unread-line" key={r.key}>{noteText(r, c, live)}</li>;
      case "replies":
        return <li className="replies-line" key={r.key}>{noteText(r, c, live)}</li>;
      case "system": {
        const text = noteText(r, c, live);
        return (
          <li key={r.key} data-key={r.key} data-seq={r.message.seq}>
            <Part part="SystemMessage" message={r.message} conversation={c} text={text}>
              <div className="system"><span>{text}</span></div>
            </Part>
          </li>
        );
      }
      case "withheld":
        return <li className="system" key={r.key}><span>{noteText(r, c, live)}</span></li>;
      case "unavailable":
        return <li className="system" key={r.key}><HistoryNotice /></li>;
      case "devices":
        return <li className="system" key={r.key}><DevicesNotice notice={r.notice} unverified={this.props.unverified} live={live} verify={this.props.verify} /></li>;
      case "waiting":
        return <li className="system" key={r.key}><span>{noteText(r, c, live)}</span></li>;
      case "draft":
        return <li key={r.key} data-key={r.key}><DraftBubble live={live} conversation={c} draft={r.draft} answered={r.draft.replyTo ? this.props.timeline.message(r.draft.replyTo) : undefined} first={r.first} last={r.last} /></li>;
      case "message": {
        const m = r.message;
        if (live.hides(m)) {
          return (
            <li className="blocked-row" key={r.key} data-key={r.key} data-seq={m.seq}>
              {summary(m, live)} <button className="more" onClick={() => void attempt(live.client.block(m.from, false))}>{t("Unblock")}</button>
            </li>
          );
        }
        const answered = m.replyTo ? this.props.timeline.message(m.replyTo) : undefined;
        const shown = c.kind === "group" && m.own && !m.threadOnly && (opened === r.key || lastOwn === r.key);
        const receipts = { shown, opened: opened === r.key, toggle: () => this.readers(r.key) };
        const { selected, act } = this.props;
        return (
          <li key={r.key} data-key={r.key} data-seq={m.seq}>
            {selected.length > 0 && (
              <button className="select" role="checkbox" aria-checked={selected.some((s) => s.seq === m.seq)} aria-label={lineOf(m, live)} onClick={() => act("select", m)}>
                <span className="box"><Icon name="check" /></span>
              </button>
            )}
            <MessageBubble row={r} conversation={c} answered={answered} receipts={receipts} actions={this.actionsOf(m)} act={act} live={live} />
          </li>
        );
      }
    }
  }
}

function Loading() {
  const widths = ["a", "b", "c", "d", "e", "f"];
  return <div className="skeleton-chat" role="status" aria-label={t("Loading messages")}>{widths.map((w) => <div className={`skeleton bubble-${w}`} key={w} />)}</div>;
}
