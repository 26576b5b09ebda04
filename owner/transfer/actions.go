package transfer

import "github.com/ringlimit/ringlimit/membership"

// A Shell carries out what a core wants done. Messages and replies have methods of their own, because
// a check may cause several, and making an Action of each would allocate.
type Shell interface {
	// Send sends a message. If the process at the other end refuses the connection, call [Core.Refused]. No other
	// failure matters.
	Send(to membership.NodeID, m Message)
	// Reply lets a reply go that has waited; see [Core.Charge].
	Reply(Reply)
	// Do carries out any other action.
	Do(Action)
}

// A Send is a message and its receiver.
type Send struct {
	To      membership.NodeID
	Message Message
}

// A task is an action, a message or a reply that waits for the shell.
type task struct {
	action Action
	send   Send
	reply  Reply
}

// agenda is what a core wants done, in order.
type agenda struct {
	tasks []task
	spare []task // an empty buffer
}

func (c *Core) do(a Action) { c.agenda.tasks = append(c.agenda.tasks, task{action: a}) }

// sendDirectly sends a message whatever is known about the link.
func (c *Core) sendDirectly(to membership.NodeID, m Message) {
	c.agenda.tasks = append(c.agenda.tasks, task{send: Send{to, m}})
}

// sendReply lets a reply go that has waited for the standby.
func (c *Core) sendReply(r Reply) { c.agenda.tasks = append(c.agenda.tasks, task{reply: r}) }

// Perform has the shell carry out what there is to do, and reports whether there was anything. The shell may
// cause further events meanwhile. Their actions are left for the next call.
func (c *Core) Perform(shell Shell) bool {
	tasks := c.agenda.tasks
	if len(tasks) == 0 {
		return false
	}
	c.agenda = agenda{tasks: c.agenda.spare}
	for i := range tasks {
		switch t := &tasks[i]; {
		case t.action != nil:
			shell.Do(t.action)
		case t.send.Message != nil:
			shell.Send(t.send.To, t.send.Message)
		default:
			shell.Reply(t.reply)
		}
	}
	clear(tasks)
	c.agenda.spare = tasks[:0]
	return true
}
