import { counted } from '../../../../../base/text/counted.ts';
import { Icon } from '../../parts/icon.tsx';
import { Badge } from '../../parts/marks.tsx';
import { href } from '../../shell/address.ts';
import { type Action, type Intention, sourceText } from './rules.ts';

export const serviceName = (name: string): string => (name === '*' ? 'All services' : name);

export function intentionHref(one: Intention): string {
  return href(['intentions', sourceText(one), one.DestinationName]);
}

export function ActionBadge({ action }: { readonly action: Action }) {
  return (
    <Badge tone={action === 'allow' ? 'passing' : 'critical'}>
      <Icon name={action === 'allow' ? 'arrow' : 'close'} />
      {action}
    </Badge>
  );
}

export function Verdict({
  intention: { Action, Permissions = [] },
}: {
  readonly intention: Intention;
}) {
  if (Action) return <ActionBadge action={Action} />;
  return <Badge tone="accent">{counted(Permissions.length, 'HTTP rule')}</Badge>;
}
