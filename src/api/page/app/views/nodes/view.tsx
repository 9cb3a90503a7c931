import { Page } from '../../parts/page.tsx';

export function View() {
  return <Page title="Nodes" />;
}
