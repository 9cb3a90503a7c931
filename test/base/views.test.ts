import { expect, it } from 'vitest';
import { createViews } from '../../src/base/views.ts';

it('a view shows what its one owner has published last', () => {
  const initial = { count: 0, name: 'a' };
  const { views, own } = createViews(initial);
  own('count')(2);
  expect(views).toEqual({ count: 2, name: 'a' });
  expect(initial.count).toBe(0);
  expect(() => own('count')).toThrow('the view count has an owner already');
});
