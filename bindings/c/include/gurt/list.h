/* Intrusive circular lists. An empty list, and a link that is in none, points to itself. */
#include <stddef.h>

/* @declarations */

#define D_LIST_HEAD_INIT(name) {&(name), &(name)}
#define D_LIST_HEAD(name)      d_list_t name = D_LIST_HEAD_INIT(name)
#define D_INIT_LIST_HEAD(head) d_list_init(head)

static inline void
d_list_init(d_list_t *head)
{
	head->next = head;
	head->prev = head;
}

static inline int
d_list_empty(const d_list_t *head)
{
	return head->next == head;
}

/* Inserts `link` after `head`. */
static inline void
d_list_add(d_list_t *link, d_list_t *head)
{
	link->prev       = head;
	link->next       = head->next;
	link->next->prev = link;
	head->next       = link;
}

static inline void
d_list_add_tail(d_list_t *link, d_list_t *head)
{
	d_list_add(link, head->prev);
}

static inline void
d_list_del(d_list_t *link)
{
	link->prev->next = link->next;
	link->next->prev = link->prev;
}

static inline void
d_list_del_init(d_list_t *link)
{
	d_list_del(link);
	d_list_init(link);
}

static inline void
d_list_move(d_list_t *link, d_list_t *head)
{
	d_list_del(link);
	d_list_add(link, head);
}

static inline void
d_list_move_tail(d_list_t *link, d_list_t *head)
{
	d_list_del(link);
	d_list_add_tail(link, head);
}

/* Unlinks the first record, whose link lies at `offset`, and returns it; NULL if the list is empty. */
static inline void *
d_list_pop_at(d_list_t *head, size_t offset)
{
	d_list_t *first = head->next;

	if (first == head)
		return NULL;
	d_list_del_init(first);
	return (char *)first - offset;
}

#define d_list_entry(link, type, member)     ((type *)((char *)(link) - offsetof(type, member)))
#define d_list_pop_entry(head, type, member) ((type *)d_list_pop_at(head, offsetof(type, member)))

#define d_list_for_each(at, head) for (at = (head)->next; at != (head); at = at->next)
#define d_list_for_each_entry(at, head, member)                                                                                  \
	for (at = d_list_entry((head)->next, __typeof__(*at), member); &at->member != (head);                                     \
	     at = d_list_entry(at->member.next, __typeof__(*at), member))

/* The body of these may remove the current record. */
#define d_list_for_each_safe(at, after, head) for (at = (head)->next; after = at->next, at != (head); at = after)
#define d_list_for_each_entry_safe(at, after, head, member)                                                                      \
	for (at = d_list_entry((head)->next, __typeof__(*at), member);                                                            \
	     after = d_list_entry(at->member.next, __typeof__(*at), member), &at->member != (head); at = after)
