package transfer

import "github.com/ringlimit/ringlimit/membership"

// Actions hands over what there is to do. It is an alternative to Perform.
func (c *Core) Actions() []Action {
	var list actionList
	c.Perform(&list)
	return list
}

// actionList is a Shell that only collects the actions.
type actionList []Action

func (l *actionList) Send(to membership.NodeID, m Message) { l.Do(Send{to, m}) }

func (l *actionList) Reply(r Reply) { l.Do(SendReplies{[]Reply{r}}) }

func (l *actionList) Do(a Action) { *l = append(*l, a) }

// SendReplies stands for a call of Shell.Reply.
type SendReplies struct{ Replies []Reply }

func (SendReplies) action() {}
func (Send) action()        {}
