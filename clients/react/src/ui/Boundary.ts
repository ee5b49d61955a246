import { Component, type ReactNode } from "react";

interface BoundaryProps {
  /** What the slot shows. When it changes, the slot is tried again. */
  subject: unknown;
  fallback: ReactNode;
  children: ReactNode;
}

/** Any member can send any card or metadata, so a message that makes a slot throw must not break the page. */
export class Boundary extends Component<BoundaryProps, { failed: boolean }> {
  override state = { failed: false };

  override componentDidUpdate(before: BoundaryProps, { failed }: { failed: boolean }): void {
    if (failed && before.subject !== this.props.subject) this.setState({ failed: false });
  }

  override render() {
    return this.state.failed ? this.props.fallback : this.props.children;
  }
}

// As a static method, it would need `override` with Preact's types and must not have it with React's.
Object.assign(Boundary, { getDerivedStateFromError: () => ({ failed: true }) });
